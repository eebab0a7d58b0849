import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.apache.kafka.common.utils.internals.Exit;

/**
 * Runs Kafka's tools in threads of one JVM, each with its own input, output, shutdown hooks and exit code.
 *
 * Reads lines of JSON: {id, main, args, input} starts a tool, and {id} interrupts it as Ctrl-C would.
 * Writes {id, text} for its output, and {id, code} when it has ended.
 */
public class KafkaTools {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final PrintStream OUT = System.out;
    private static final InheritableThreadLocal<Tool> CURRENT = new InheritableThreadLocal<>();

    private static class Exited extends Error {}

    private static class Tool {
        final int id;
        final InputStream input;
        final Queue<Runnable> hooks = new ConcurrentLinkedQueue<>();
        /** The first exit counts, because some tools catch Exited and exit again. */
        volatile Integer code;

        Tool(int id, String input) {
            this.id = id;
            this.input = new ByteArrayInputStream(input.getBytes(StandardCharsets.UTF_8));
        }

        void run(String main, String[] args) {
            try {
                Class.forName(main).getMethod("main", String[].class).invoke(null, (Object) args);
            } catch (ReflectiveOperationException error) {
                if (code == null) {
                    (error instanceof InvocationTargetException ? error.getCause() : error).printStackTrace();
                    code = 1;
                }
            }
            end();
        }

        void end() {
            for (Runnable hook; (hook = hooks.poll()) != null; ) hook.run();
            OUT.println(JSON.createObjectNode().put("id", id).put("code", code == null ? 0 : code));
        }
    }

    public static void main(String[] ignored) throws IOException {
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        redirect();
        Map<Integer, Tool> tools = new HashMap<>();
        for (String line; (line = commands.readLine()) != null; ) {
            JsonNode command = JSON.readTree(line);
            Tool tool = tools.computeIfAbsent(command.get("id").asInt(), id -> new Tool(id, command.get("input").asText()));
            String[] args = JSON.convertValue(command.get("args"), String[].class);
            CURRENT.set(tool);
            new Thread(args == null ? tool::end : () -> tool.run(command.get("main").asText(), args)).start();
        }
        Runtime.getRuntime().halt(0);
    }

    private static void redirect() {
        Exit.setShutdownHookAdder((name, hook) -> CURRENT.get().hooks.add(hook));
        Exit.setExitProcedure((code, message) -> {
            Tool tool = CURRENT.get();
            if (message != null) System.err.println(message);
            if (tool.code == null) tool.code = code;
            throw new Exited();
        });
        System.setIn(new InputStream() {
            @Override
            public int read() throws IOException {
                return CURRENT.get().input.read();
            }
        });
        PrintStream output = new PrintStream(new OutputStream() {
            @Override
            public void write(int value) {
                write(new byte[] {(byte) value}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int offset, int length) {
                Tool tool = CURRENT.get();
                if (tool == null || tool.code != null) return;
                String text = new String(bytes, offset, length, StandardCharsets.UTF_8);
                OUT.println(JSON.createObjectNode().put("id", tool.id).put("text", text));
            }
        });
        System.setOut(output);
        System.setErr(output);
    }
}
