using System.Diagnostics;
using System.Text;
using System.Text.RegularExpressions;
using Milena.Host.Configuration.Hocon;
using Milena.Support;

namespace Milena.MultiNode.Tests.Startup.Hocon;

/// <summary>
/// Compares our parser with Typesafe Config, the reference implementation of HOCON, on generated files.
/// </summary>
[Trait("Set", "Full")]
public sealed class TypesafeComparisonTests
{
    private const string Rejected = "refused";

    private static readonly string Library = Environment.GetEnvironmentVariable("TYPESAFE_CONFIG")
        ?? "/usr/share/java/typesafe-config.jar";

    /// <remarks>
    /// Known differences are excluded: Milena accepts '+' in unquoted text and a carriage return as a line ending,
    /// and Typesafe drops text that follows an array. The regex filters out text next to an array or block.
    /// </remarks>
    [SkippableFact]
    public async Task Both_parsers_agree_on_files_with_a_typo() => Assert.Empty(await FindDifferencesAsync(
        from seed in Enumerable.Range(0, 20_000)
        let random = new RandomHocon(seed)
        let text = random.AddTypo(random.GenerateValidFile().Text).Text.Replace('+', '-').Replace('\r', '\n')
        where !Regex.IsMatch(text, @"[\]}] *[./x]|[./x] *[\[{]")
        select text));

    /// <remarks>
    /// Typesafe ignores an invalid value that is overridden later, so only files that both accept are compared.
    /// </remarks>
    [SkippableFact]
    public async Task Substitutions_and_merges_have_the_same_result() => Assert.DoesNotContain(
        await FindDifferencesAsync(
            Enumerable.Range(0, 20_000).Select(seed => new RandomHocon(seed).GenerateInterdependentKeys())),
        difference => difference.Ours != Rejected && difference.Theirs != Rejected);

    private static async Task<List<(string Text, string Ours, string Theirs)>> FindDifferencesAsync(
        IEnumerable<string> files)
    {
        Skip.IfNot(
            TestProfile.IsNightly && File.Exists(Library),
            "it needs PROFILE=nightly, and Debian's libtypesafe-config-java");
        var texts = files.ToList();
        var judge = Checkout.PathOf("tests", "cluster", "MultiNode.Tests", "Startup", "Hocon", "Judge.java");
        var input = string.Concat(texts.Select(text => $"{Convert.ToBase64String(Encoding.UTF8.GetBytes(text))}\n"));
        var result = await ExternalProgram.RunAsync(
            new ProcessStartInfo("java", ["-cp", Library, judge]), Encoding.ASCII.GetBytes(input));
        var theirs = result.EnsureSuccess()
            .TrimEnd()
            .Split('\n')
            .Select(line => Encoding.UTF8.GetString(Convert.FromBase64String(line)))
            .ToList();
        Assert.Equal(texts.Count, theirs.Count);
        Assert.InRange(theirs.Count(meaning => meaning == Rejected), texts.Count / 100, texts.Count * 9 / 10);
        return
        [
            .. texts.Zip(texts.Select(ParseAndFormat), theirs)
                .Where(file => file.Third != "broken" && file.Second != file.Third),
        ];
    }

    private static string ParseAndFormat(string text)
    {
        try
        {
            return FormatValue(new HoconFile(text, _ => null).Root);
        }
        catch (FormatException)
        {
            return Rejected;
        }
    }

    private static string FormatValue(Value value) => value switch
    {
        Value.Object block =>
            $"{{{string.Join(',', block.Fields.Keys.Order(StringComparer.Ordinal).Select(key => $"{key}={FormatValue(block.Fields[key])}"))}}}",
        Value.Array array => $"[{string.Join(',', array.Items.Select(FormatValue))}]",
        Value.Scalar { Text: { } text } => $"'{text}'",
        _ => "null",
    };
}
