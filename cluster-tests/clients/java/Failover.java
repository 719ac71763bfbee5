// An application on opensearch-java with the options of docs/guide/clients.md.
// It takes RECORD URL URL and the environment of failover.py, and writes until it is ended.

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.Map;
import javax.net.ssl.SSLContext;
import org.apache.hc.client5.http.auth.AuthScope;
import org.apache.hc.client5.http.auth.UsernamePasswordCredentials;
import org.apache.hc.client5.http.config.ConnectionConfig;
import org.apache.hc.client5.http.config.TlsConfig;
import org.apache.hc.client5.http.impl.auth.BasicCredentialsProvider;
import org.apache.hc.client5.http.impl.nio.PoolingAsyncClientConnectionManagerBuilder;
import org.apache.hc.client5.http.ssl.DefaultClientTlsStrategy;
import org.apache.hc.core5.http.HttpHost;
import org.apache.hc.core5.http2.HttpVersionPolicy;
import org.apache.hc.core5.ssl.SSLContexts;
import org.apache.hc.core5.util.Timeout;
import org.opensearch.client.json.jackson.JacksonJsonpMapper;
import org.opensearch.client.opensearch.OpenSearchClient;
import org.opensearch.client.opensearch.core.IndexRequest;
import org.opensearch.client.transport.httpclient5.ApacheHttpClient5TransportBuilder;

public class Failover {
    static final Timeout TIMEOUT = Timeout.ofSeconds(10);
    static final int RETRIES = 3;

    static SSLContext trusting(Path caFile) throws Exception {
        var store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        try (var pem = Files.newInputStream(caFile)) {
            for (var certificate : CertificateFactory.getInstance("X.509").generateCertificates(pem)) {
                store.setCertificateEntry("ca-" + store.size(), certificate);
            }
        }
        return SSLContexts.custom().loadTrustMaterial(store, null).build();
    }

    static OpenSearchClient connect(HttpHost... hosts) throws Exception {
        var user = new UsernamePasswordCredentials(System.getenv("APP_USER"), System.getenv("APP_PASSWORD").toCharArray());
        var credentials = new BasicCredentialsProvider();
        for (var host : hosts) {
            credentials.setCredentials(new AuthScope(host), user);
        }
        // A connection manager of one's own has none of the client's default timeouts. With HTTP/1.1, a timeout is that of one request.
        var connections = PoolingAsyncClientConnectionManagerBuilder.create()
            .setTlsStrategy(new DefaultClientTlsStrategy(trusting(Path.of(System.getenv("APP_CA")))))
            .setDefaultConnectionConfig(ConnectionConfig.custom().setConnectTimeout(TIMEOUT).setSocketTimeout(TIMEOUT).build())
            .setDefaultTlsConfig(TlsConfig.custom().setHandshakeTimeout(TIMEOUT).setVersionPolicy(HttpVersionPolicy.FORCE_HTTP_1).build())
            .build();
        return new OpenSearchClient(ApacheHttpClient5TransportBuilder.builder(hosts)
            .setMapper(new JacksonJsonpMapper())
            .setRequestConfigCallback(request -> request.setResponseTimeout(TIMEOUT))
            .setHttpClientConfigCallback(http -> http.setConnectionManager(connections).setDefaultCredentialsProvider(credentials))
            .build());
    }

    // The client tries an address at most once for a request, and skips one that has failed lately, even if the other fails now.
    static void indexWithRetries(OpenSearchClient client, String id) throws IOException {
        var request = new IndexRequest.Builder<Map<String, String>>().index("shop-java").id(id).document(Map.of("id", id)).build();
        for (int retries = 0; ; retries++) {
            try {
                client.index(request);
                return;
            } catch (IOException error) {
                if (retries == RETRIES) {
                    throw error;
                }
            }
        }
    }

    public static void main(String[] arguments) {
        try {
            var client = connect(HttpHost.create(arguments[1]), HttpHost.create(arguments[2]));
            for (int number = 0; ; number++) {
                indexWithRetries(client, Integer.toString(number));
                Files.writeString(Path.of(arguments[0]), number + "\n", StandardOpenOption.APPEND);
                Thread.sleep(100);
            }
        } catch (Exception error) {
            error.printStackTrace();
            // The client's threads would keep the process alive.
            System.exit(1);
        }
    }
}
