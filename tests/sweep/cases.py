"""A case is written TARGET:DAMAGE:PLACE:LAYOUT:MOMENT, and a seed chooses one."""
import random
from collections import namedtuple

from faults import BY_NAME, KINDS

LAYOUTS = {"three": 8, "witness": 1.3, "etcd": 0.7, "sites": 0}  # two sites have seeds of their own
MOMENTS = {"rest": 28, "switchover": 3, "restart": 2, "rebuild": 2, "settings": 1, "rotate": 1, "backup": 1,
           "upgrade": 1, "restore": 1,
           "config": 0, "maintenance": 0, "join": 0, "remove": 0}  # without a weight: only with two nodes
SITE_SWITCH = "site"  # a moment of that layout
PLACES = {"primary": 5, "standby": 4}


class Case(namedtuple("Case", "fault place layout moment")):
    def __str__(self):
        return ":".join([self.fault.name, *self[1:]])

    @property
    def size(self):
        return {"three": 3, "sites": 6}.get(self.layout, 2)

    @classmethod
    def named(cls, name):
        """The layout and the moment may be left out."""
        target, damage, place, *more = name.split(":")
        case = cls(BY_NAME[f"{target}:{damage}"], place, *more, *("three", "rest")[len(more):])
        if place not in case.fault.places or case.layout not in LAYOUTS or case.moment not in (*MOMENTS, SITE_SWITCH):
            raise ValueError(name)
        return case

    @classmethod
    def of_seed(cls, seed):
        dice = random.Random(seed)

        def weighted(pairs):
            return dice.choices(*zip(*pairs))[0]
        fault = dice.choice(weighted(KINDS))
        place = weighted((place, PLACES.get(place, 1)) for place in fault.places)
        layout = place if place in LAYOUTS else weighted(LAYOUTS.items())
        return cls(fault, place, layout, weighted(MOMENTS.items()))

    @classmethod
    def of_two_nodes(cls, seed):
        """Consecutive seeds go through every operation, with a witness and with etcd."""
        fault, place, *_ = cls.of_seed(seed)
        operations = [moment for moment in MOMENTS if moment != "rest"]
        layout = place if place in LAYOUTS else ("witness", "etcd")[seed % 2]
        return cls(fault, place, layout, operations[seed // 2 % len(operations)])

    @classmethod
    def of_two_sites(cls, seed):
        """Three and three nodes; one case in six strikes during a switch."""
        fault, place, _, moment = cls.of_seed(seed)
        if place in LAYOUTS:
            return cls.of_two_sites(seed + 1_000_000)
        return cls(fault, place, "sites", SITE_SWITCH if seed % 6 == 0 else moment)
