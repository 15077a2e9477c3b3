// Clients with the JDBC driver. See driver_clients.py.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;

public class JdbcClients {
    static final long PAUSE_MS = 50, RETRY_MS = 50;
    static final CountDownLatch wake = new CountDownLatch(1);

    // On Linux this is the monotonic clock that all processes share.
    static double now() {
        return System.nanoTime() / 1e9;
    }

    static void keepWriting(String name, String url) throws InterruptedException {
        Properties login = new Properties();
        login.setProperty("password", System.getenv("PGPASSWORD"));
        boolean hasBegun = false;
        for (int number = 0;; ++number) {
            try (Connection connection = DriverManager.getConnection(url, login);
                 PreparedStatement insert = connection.prepareStatement("INSERT INTO commits VALUES (?, ?)")) {
                for (;; ++number) {
                    insert.setString(1, name);
                    insert.setInt(2, number);
                    double sent = now();
                    insert.execute();
                    System.out.println(name + " commit " + sent + " " + now() + " " + number);

                    boolean isFirst = !hasBegun;
                    hasBegun = true;
                    if (isFirst && name.endsWith("/idle")) {
                        wake.await();
                    } else if (isFirst && name.endsWith("/waiting")) {
                        connection.createStatement().execute("SELECT 1 FROM pg_sleep(600)");
                        System.out.println(name + " slept " + now());
                    } else {
                        Thread.sleep(PAUSE_MS);
                    }
                }
            } catch (SQLException error) {
                System.out.println(name + " error " + now() + " " + error.toString().replace('\n', ' '));
                Thread.sleep(RETRY_MS);
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null;) {
            if (line.equals("wake")) {
                wake.countDown();
                continue;
            }
            String[] words = line.split(" ", 2);
            new Thread(() -> {
                try {
                    keepWriting(words[0], words[1]);
                } catch (InterruptedException ended) {
                    return;
                }
            }).start();
        }
        Runtime.getRuntime().halt(0);
    }
}
