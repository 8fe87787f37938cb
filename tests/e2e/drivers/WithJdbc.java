import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Properties;

class WithJdbc {
    static final boolean WRITES = System.getenv("DB_WRITES").equals("yes");
    static Connection connection;

    static void connect() throws SQLException {
        Properties login = new Properties();
        login.put("user", "app");
        login.put("password", System.getenv("DB_PASSWORD"));
        login.put("sslmode", "verify-full");
        login.put("sslrootcert", "/srv/drivers/ca.crt");
        String port = ":" + System.getenv("DB_PORT");
        login.put("loginTimeout", "45");
        login.put("socketTimeout", "120");
        login.put("prepareThreshold", "0");
        String hosts = System.getenv("DB_HOST").replace(",", port + ",") + port;
        if (hosts.contains(",")) login.put("targetServerType", "primary");
        connection = DriverManager.getConnection(
            "jdbc:postgresql://" + hosts + "/" + System.getenv("DB_NAME"), login);
    }

    static void work() throws SQLException {
        connection.setAutoCommit(true);
        try (var statement = connection.prepareStatement("SELECT ?::int + 1")) {
            for (int number = 0; number < 8; number++) { // by default, prepared from the fifth time on
                statement.setInt(1, number);
                ResultSet rows = statement.executeQuery();
                rows.next();
                if (rows.getInt(1) != number + 1) throw new IllegalStateException("wrong answer");
            }
        }
        connection.setAutoCommit(false);
        try (Statement statement = connection.createStatement()) {
            statement.execute(WRITES ? "INSERT INTO visits DEFAULT VALUES" : "SELECT count(*) FROM visits");
            connection.commit();
            statement.execute("SELECT 1 / 0");
        } catch (SQLException error) {
            if (!"22012".equals(error.getSQLState())) throw error;
            connection.rollback();
            return;
        }
        throw new IllegalStateException("the query did not fail");
    }

    public static void main(String[] arguments) throws Exception {
        connect();
        work();
        System.out.println("ready");
        System.in.read();
        long deadline = System.currentTimeMillis() + 60_000;
        while (true) {
            try {
                work();
                break;
            } catch (SQLException error) {
                if (System.currentTimeMillis() > deadline) throw error;
                Thread.sleep(500);
                try {
                    connect();
                } catch (SQLException failure) {
                    System.out.println("again, after " + failure.getMessage());
                }
            }
        }
        System.out.println("done");
    }
}
