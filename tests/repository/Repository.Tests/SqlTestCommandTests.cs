using System.Text;
using System.Text.Json;
using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

public sealed class SqlTestCommandTests
{
    [Fact]
    public void The_example_of_its_page_gives_a_response_for_its_line()
    {
        var page = File.ReadAllText(Checkout.PathOf("docs/sql/testing.md")).ReplaceLineEndings("\n");
        var cases = page.Split("<<'CASES'\n")[1].Split("CASES\n")[0];
        var responses = Clients.Run(NodeProcess.Program, Encoding.UTF8.GetBytes(cases), ["sql", "test"]);
        using var response = JsonDocument.Parse(responses);
        Assert.Equal(
            """[["tea",2.50]]""", response.RootElement.GetProperty("responses")[0].GetProperty("rows").GetRawText());
    }

    [Fact]
    public void The_assertions_of_its_page_hold_for_the_statements_of_the_example()
    {
        var page = Page.Guide("sql/testing");
        var assertions = page.TheBlock("sql", "ASSERT").Lines.Select(line => JsonSerializer.Serialize(line.Command));
        var example = page.TheBlock("bash", "CASES")
            .With("], \"topics\"", $", {string.Join(", ", assertions)}], \"topics\"")
            .Text.Split('\n')[1];
        using var response = JsonDocument.Parse(
            Clients.Run(NodeProcess.Program, Encoding.UTF8.GetBytes(example), ["sql", "test"]));
        Assert.Equal("null", response.RootElement.GetProperty("error").GetRawText());
    }
}
