package shop;

import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;

/** Acts on the example's queue. Arguments: the broker's URI, and `delete` or messages. */
public final class QueueTool {
    private QueueTool() {}

    public static void main(String[] arguments) throws Exception {
        if (arguments[1].equals("delete")) {
            ConnectionFactory factory = new ConnectionFactory();
            factory.setUri(arguments[0]);
            try (Connection connection = factory.newConnection()) {
                connection.createChannel().queueDelete("shop.events");
            }
        } else {
            Queue queue = new Queue(arguments[0]);
            for (int i = 1; i < arguments.length; i++) {
                queue.publish(arguments[i]);
            }
        }
        System.exit(0);
    }
}
