// Prints Lucene's tokens for compare-tokens.py. Each line of the input is a chain, a tab and a text.
//
// A chain is the class of an analyzer, or steps such as `tokenizer=icu|filter=icuTransform,id=Any-Latin`.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import org.apache.lucene.analysis.Analyzer;
import org.apache.lucene.analysis.custom.CustomAnalyzer;
import org.apache.lucene.analysis.tokenattributes.CharTermAttribute;
import org.apache.lucene.analysis.tokenattributes.OffsetAttribute;
import org.apache.lucene.analysis.tokenattributes.PositionIncrementAttribute;
import org.apache.lucene.analysis.tokenattributes.TypeAttribute;

public class LuceneTokens {
    public static void main(String[] arguments) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        Map<String, Analyzer> analyzers = new HashMap<>();
        for (String line; (line = in.readLine()) != null; ) {
            String[] parts = line.split("\t", 2);
            if (!analyzers.containsKey(parts[0])) {
                analyzers.put(parts[0], build(parts[0]));
            }
            var tokens = new StringBuilder();
            try (var stream = analyzers.get(parts[0]).tokenStream("", parts[1])) {
                var term = stream.addAttribute(CharTermAttribute.class);
                var offset = stream.addAttribute(OffsetAttribute.class);
                var increment = stream.addAttribute(PositionIncrementAttribute.class);
                var type = stream.addAttribute(TypeAttribute.class);
                for (stream.reset(); stream.incrementToken(); ) {
                    tokens.append(term + "\1" + offset.startOffset() + "\1" + offset.endOffset());
                    tokens.append("\1" + increment.getPositionIncrement() + "\1" + type.type() + "\2");
                }
                stream.end();
            }
            out.println(tokens);
        }
        out.flush();
    }

    private static Analyzer build(String chain) throws Exception {
        if (!chain.contains("=")) {
            return (Analyzer) Class.forName("org.apache.lucene.analysis." + chain).getConstructor().newInstance();
        }
        var builder = CustomAnalyzer.builder();
        for (String step : chain.split("\\|")) {
            String[] words = step.split("[=,]");
            String[] options = Arrays.copyOfRange(words, 2, words.length);
            switch (words[0]) {
                case "char_filter" -> builder.addCharFilter(words[1], options);
                case "tokenizer" -> builder.withTokenizer(words[1], options);
                default -> builder.addTokenFilter(words[1], options);
            }
        }
        return builder.build();
    }
}
