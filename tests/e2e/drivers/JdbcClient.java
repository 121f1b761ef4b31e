// Usage: JdbcClient URL. database_drivers.py writes the standard input. The program must compile to a single class file.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.UUID;

public class JdbcClient {
    static final PrintStream OUT = new PrintStream(System.out, true, StandardCharsets.UTF_8);

    static Object decode(String word) {
        String[] parts = word.split(":", -1);
        byte[] bytes = HexFormat.of().parseHex(parts[1]);
        String text = new String(bytes, StandardCharsets.UTF_8);
        return switch (parts[0]) {
            case "NoneType" -> null;
            case "sql", "str" -> text;
            case "bytes" -> bytes;
            case "int" -> Long.valueOf(text);
            case "float" -> Double.valueOf(text);
            case "bool" -> Boolean.valueOf(text);
            case "Decimal" -> new BigDecimal(text);
            case "UUID" -> UUID.fromString(text);
            case "date" -> LocalDate.parse(text);
            case "datetime" -> LocalDateTime.parse(text.replace(' ', 'T'));
            default -> throw new IllegalArgumentException(parts[0]);
        };
    }

    static void runStatement(Connection db, String sql) throws SQLException {
        try (Statement statement = db.createStatement()) {
            if (!statement.execute(sql)) {
                return;
            }
            for (ResultSet rows = statement.getResultSet(); rows.next();) {
                List<String> columns = new ArrayList<>();
                for (int i = 1; i <= rows.getMetaData().getColumnCount(); i++) {
                    columns.add(String.valueOf(rows.getString(i)));
                }
                OUT.println(String.join("\t", columns));
            }
        }
    }

    static void runBatch(Connection db, String sql, List<String> rows) throws SQLException {
        try (PreparedStatement statement = db.prepareStatement(sql)) {
            for (String row : rows) {
                int index = 0;
                for (String word : row.split(" ")) {
                    statement.setObject(++index, decode(word));
                }
                statement.addBatch();
            }
            statement.executeBatch();
        }
    }

    public static void main(String[] args) throws Exception {
        List<String> lines = new BufferedReader(new InputStreamReader(System.in)).lines().toList();
        try (Connection db = DriverManager.getConnection(args[0])) {
            for (int from = 0, to = 1; from < lines.size(); from = to++) {
                while (to < lines.size() && !lines.get(to).startsWith("sql:")) {
                    to++;
                }
                String sql = (String) decode(lines.get(from));
                if (to == from + 1) {
                    runStatement(db, sql);
                } else {
                    runBatch(db, sql, lines.subList(from + 1, to));
                }
            }
        }
    }
}
