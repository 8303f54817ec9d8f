using System.Text.RegularExpressions;
using Milena.Sql.Tests.Extensions;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi;

/// <summary>
/// Runs the examples of <c>docs/sql/custom-functions.md</c> against an in-process SQL server.
/// </summary>
[Trait("Set", "Full")]
public sealed partial class UserFunctionExampleTests(BrokerFixture broker) : IClassFixture<BrokerFixture>
{
    [Fact]
    public async Task The_documented_example_functions_work()
    {
        var page = (await File.ReadAllTextAsync(Checkout.PathOf("docs/sql/custom-functions.md")))
            .ReplaceLineEndings("\n");
        var blocks = Block().Matches(page).ToLookup(match => match.Groups[1].Value, match => match.Groups[2].Value);
        // The assembly stays loaded until the tests end, and Windows cannot delete a loaded file.
        var folder = Path.Combine(AppContext.BaseDirectory, "functions-of-the-page");
        FunctionBuild.Compile(folder, "Shop.Functions", blocks["csharp"].Single());
        await using var sql = await SqlInTest.StartAsync(
            broker, nameof(UserFunctionExampleTests), SqlInTest.Defaults with { ExtensionFolder = folder });
        await sql.RunAsync(blocks["sql"].First());
        await sql.RunAsync(
            "INSERT INTO people VALUES ('ada lovelace', 1.5); INSERT INTO people VALUES ('ada lovelace', 4.0);");
        await sql.WhenRowsAsync("SELECT * FROM short;", """["al"]""", """["al"]""");
        await sql.WhenRowsAsync("SELECT * FROM words LIMIT 2;", """["ada"]""", """["lovelace"]""");
        await sql.WhenRowsAsync("SELECT * FROM growths;", """["ada lovelace",6.0]""");
        await sql.WhenRowsAsync("SELECT PRODUCT(growth) AS p FROM people;", "[6.0]");

        var reported = await sql.RunAsync("SHOW FUNCTIONS; DESCRIBE FUNCTION initials;");
        Assert.Contains(
            reported[0]!["functions"]!.AsArray(),
            function => (string?)function!["name"] == "PRODUCT" && (string?)function["type"] == "AGGREGATE");
        Assert.Equal(
            ("The first letter of each word.", "Acme", "1.2.3"),
            ((string?)reported[1]!["description"], (string?)reported[1]!["author"], (string?)reported[1]!["version"]));
        Assert.EndsWith("Shop.Functions.dll", (string?)reported[1]!["path"], StringComparison.Ordinal);
        Assert.Equal("text", (string?)reported[1]!["functions"]![0]!["arguments"]![0]!["name"]);
    }

    [GeneratedRegex(@"^```(\w+)\n(.*?)^```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Block();
}
