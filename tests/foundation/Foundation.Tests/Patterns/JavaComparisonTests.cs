using System.Diagnostics;
using System.Globalization;
using System.Text;
using Milena.Patterns;
using Milena.Support;

namespace Milena.Foundation.Tests.Patterns;

/// <summary>Generated patterns, judged by the JDK and by the RE2 library that Kafka uses.</summary>
[Trait("Set", "Full")]
public sealed class JavaComparisonTests
{
    private static readonly string[] Atoms =
    [
        "a", "b", "1", "é", "😀", "-", " ", ".", @"\.", @"\d", @"\D", @"\w", @"\W", @"\s", @"\S", @"\n", @"\r",
        @"\x61", @"\x{1F600}",
        @"\pL", @"\P{Lu}", @"\Qa.\E", @"\Q😀\E", "[ab]", "[^a]", "[a-c1]", @"[^\d\s]", @"[\W1]", @"[\w-]", "[]a]",
        "[😀-🙏]",
        "[^😀a]", @"[\x{80}-\x{10FFFF}]", "(a|b)", "(?:a.)", "(?i:A)", "(?s:.)",
    ];

    private static readonly string[] JavaAtoms =
    [
        @"\p{Alpha}", @"[\P{Digit}]", @"\h", @"\v", "[a-z&&[^b]]", "[a[1-9]]", "[^a[b]]", @"\uD83D\uDE00", @"\0141",
        @"(?<n>.)\k<n>", "(?x: a #b\n)",
        "(?d:.)", "(?:a(?=b))", "(?:a++.)",
    ];

    private static readonly string[] Re2Atoms =
        ["[[:alpha:]]", "[[:^digit:]]", "[a[]", "[a&&b]", @"\p{Greek}", @"\p{^L}", @"\141", @"\v", "a{,", "(?U:a+)"];

    private static readonly string[] Letters =
        [
            "a", "a", "b", "A", "1", "٣", "é", "λ", "😀", "🙂", "🧀", " ", "\u00A0", "\n", "\r", "\v", "\u2028", ".",
            "-", "]",
        ];

    [SkippableTheory]
    [InlineData(RegexDialect.Java, 1, 1000)]
    [InlineData(RegexDialect.Re2, 2, 100)]
    public async Task Regular_expressions(RegexDialect dialect, int seed, int count)
    {
        var random = new Random(seed);
        var isJava = dialect == RegexDialect.Java;
        string[] atoms = [.. Atoms, .. isJava ? JavaAtoms : Re2Atoms];
        string[] places =
            ["", "", "", "", "", "^", "$", "(?m:^)", "(?m:$)", .. isJava ? (string[])[@"\Z"] : [@"\b", @"\B"]];
        var cases = new List<(string, string, string)>();
        for (var i = 0; i < count; i++)
        {
            // The first atom is never optional: after an empty match, Java goes on in the middle of a surrogate pair.
            var pattern = Pick(places) + Pick(atoms) + Pick("", "+", "{2}")
                + Pick("", Pick(atoms) + Pick("", "*", "?", "+?")) + Pick(places);
            var regex = CreateOrNull(() => new RegularExpression(pattern, dialect, timeout: Wait.Timeout));
            for (var j = 0; j < 20; j++)
            {
                var text = string.Concat(random.GetItems(Letters, random.Next(6)));
                cases.Add((pattern, text, Evaluate(regex, text)));
            }
        }

        await AssertSameAsJavaAsync(dialect.ToString(), cases);

        string Pick(params string[] all) => all[random.Next(all.Length)];

        string Evaluate(RegularExpression? regex, string text)
        {
            if (regex is null)
            {
                return "invalid";
            }

            if (isJava)
            {
                return regex.Replace(text, match => regex.Expand("<$0>", match));
            }

            return regex.IsMatch(text) ? "found" : "not found";
        }
    }

    /// <summary>
    /// Leaves out names of zones, the letters that this project lacks, and the differences that its page lists.
    /// </summary>
    [SkippableTheory]
    [InlineData(DateDialect.DateTimeFormatter, "GuyDMLdQqYwWEecahKkHmsSAnNOXxZbj")]
    [InlineData(DateDialect.SimpleDateFormat, "yYMLwWDdFEuaHkKhmsSZXbxQ")]
    public async Task Each_letter_of_dates(DateDialect dialect, string letters)
    {
        string[] times =
        [
            "2026-03-07T21:05:09.123+00:00",
            "2025-12-28T00:00:00.004+05:30",
            "2027-01-01T12:59:59.050-08:00",
            "2024-02-29T11:00:01.000-03:30",
        ];
        string[] patterns =
        [
            .. letters.SelectMany(letter => Enumerable.Range(1, 6).Select(count => new string(letter, count)))
                .Except(["cc", "OO", "OOO"]),
            "''", "''''", "'''y'", "'o''clock' H", "'open", "y[-M[-d]]", "y]", "y#", "G", "yyyyMMdd'T'HHmmss",
        ];
        await AssertSameAsJavaAsync(dialect.ToString(), [.. patterns.SelectMany(pattern => times.Select(time =>
            (pattern, time, CreateOrNull(() => new DatePattern(pattern, dialect))?.Format(DateTimeOffset.Parse(time,
                CultureInfo.InvariantCulture)) ?? "invalid")))]);
    }

    private static T? CreateOrNull<T>(Func<T> create)
        where T : class
    {
        try
        {
            return create();
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private static async Task AssertSameAsJavaAsync(
        string dialect, List<(string Pattern, string Text, string Result)> cases)
    {
        var libraries = Environment.GetEnvironmentVariable("KAFKA_LIBS");
        Skip.If(string.IsNullOrEmpty(libraries), "KAFKA_LIBS names no folder of Kafka's jars");
        var judge = Path.Combine(AppContext.BaseDirectory, "Patterns", "Judge.java");
        string[] arguments = [.. QuickJava.Options, "-cp", Directory.GetFiles(libraries, "re2j-*.jar").Single(), judge];
        using var java = Process.Start(new ProcessStartInfo("java", arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            StandardInputEncoding = new UTF8Encoding(false),
            StandardOutputEncoding = Encoding.UTF8,
        })!;
        await java.StandardInput.WriteAsync(
            string.Concat(cases.Select(entry => $"{dialect}\u0001{entry.Pattern}\u0001{entry.Text}\u0002")));
        java.StandardInput.Close();
        var responses = (await java.StandardOutput.ReadToEndAsync()).Split('\u0002')[..^1];

        Assert.Equal(cases.Count, responses.Length);
        var different = cases.Zip(responses)
            .Where(pair => pair.First.Result != pair.Second)
            .DistinctBy(pair => pair.First.Pattern)
            .Select(pair => $"{pair.First}, and in Java {pair.Second}".Replace("\r", @"\r",
                StringComparison.Ordinal).ReplaceLineEndings(@"\n")).ToList();
        Assert.True(
            different.Count == 0, $"{different.Count} patterns differ:\n{string.Join('\n', different.Take(40))}");
    }
}
