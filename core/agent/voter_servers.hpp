#pragma once
// Which voter each server has answered for. After hosts have changed their addresses, those of two voters can lead to
// one server, which must not give two votes (PROTOCOL.md, "Addresses").
#include <map>
#include <string>

#include "model/time.hpp"

namespace pgcm::agent {

class VoterLink;

class VoterServers {
  public:
    // Reserves the server for that voter, for as long as its vote may count. False: another voter has it.
    bool reserve(const std::string& server, const VoterLink* voter, BootTime now, milliseconds ttl) {
        std::erase_if(reservations_, [&](const auto& entry) { return now >= entry.second.until; });
        auto& reservation = reservations_.try_emplace(server, Reservation{voter, now}).first->second;
        if (reservation.voter != voter) return false;

        reservation.until = now + ttl;
        return true;
    }

  private:
    struct Reservation {
        const VoterLink* voter = nullptr;
        BootTime until;
    };
    std::map<std::string, Reservation> reservations_;
};

}  // namespace pgcm::agent
