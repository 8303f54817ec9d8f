using System.Text;
using System.Text.Json;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

public sealed class SqlTestCommandTests
{
    [Fact]
    public void The_documented_test_case_returns_the_expected_rows()
    {
        var page = File.ReadAllText(Checkout.PathOf("docs/sql/testing.md")).ReplaceLineEndings("\n");
        var cases = page.Split("<<'CASES'\n")[1].Split("CASES\n")[0];
        var responses = Clients.Run(NodeProcess.Program, Encoding.UTF8.GetBytes(cases), ["sql", "test"]);
        using var response = JsonDocument.Parse(responses);
        Assert.Equal(
            """[["tea",2.25]]""", response.RootElement.GetProperty("responses")[0].GetProperty("rows").GetRawText());
    }

    [Fact]
    public void The_documented_assertions_pass_for_the_documented_test_case()
    {
        var page = Page.Guide("sql/testing");
        var assertions = page.GetSingleBlock("sql", "ASSERT").Lines.Select(
            line => JsonSerializer.Serialize(line.Command));
        var example = page.GetSingleBlock("bash", "CASES")
            .With("], \"topics\"", $", {string.Join(", ", assertions)}], \"topics\"")
            .Text.Split('\n')[1];
        using var response = JsonDocument.Parse(
            Clients.Run(NodeProcess.Program, Encoding.UTF8.GetBytes(example), ["sql", "test"]));
        Assert.Equal("null", response.RootElement.GetProperty("error").GetRawText());
    }
}
