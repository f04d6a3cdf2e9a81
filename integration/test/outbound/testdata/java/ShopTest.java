import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import javax.net.ssl.SSLException;

/** Pays at each URL through both of Java's clients, and prints the results. It knows nothing of proxies. */
public class ShopTest {
    public static void main(String[] urls) throws Exception {
        System.out.println("currency " + System.getProperty("shop.currency"));
        for (String url : urls) {
            try {
                System.out.println(byConnection(URI.create(url), "item=tea") + ", " + byClient(URI.create(url), "item=cake"));
            } catch (SSLException e) {
                System.out.println("not trusted");
            }
        }
    }

    static String byConnection(URI url, String body) throws IOException {
        HttpURLConnection connection = (HttpURLConnection) url.toURL().openConnection();
        connection.setDoOutput(true);
        connection.getOutputStream().write(body.getBytes());
        return new String(connection.getInputStream().readAllBytes());
    }

    static String byClient(URI url, String body) throws IOException, InterruptedException {
        HttpRequest request = HttpRequest.newBuilder(url).POST(HttpRequest.BodyPublishers.ofString(body)).build();
        return HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString()).body();
    }
}
