using Milena.Operations.Connectors;

namespace Milena.Operations.Tests.Connectors;

public sealed class PastedConnectorTests
{
    [Theory]
    [InlineData("""{"name":"it's","connector.class":"C","tasks.max":"2","topics":"a,b"}""")]
    [InlineData(
        """{"name":"it's","config":{"connector.class":"C","tasks.max":2,"topics":["a","b"]},"tasks":[],"type":"sink"}""")]
    [InlineData(
        "\ufeff```json\r\n{ // ours\r\n\u00a0\"name\":\"it's\",\"connector.class\":\"C\",\"tasks.max\":2,\"topics\":\"a,b\",}\r\n```")]
    [InlineData("{“name”:“it's”,“connector.class”:“C”,“tasks.max”:2,“topics”:“a,b”}")]
    [InlineData(
        """curl ${URL}/connectors -d '{"name":"it'\''s","config":{"connector.class":"C","tasks.max":2,"topics":"a,b"}}' | jq""")]
    public void Parse_accepts_JSON_pasted_from_responses_documents_and_curl_commands(string text) => Assert.Equal(
        new Dictionary<string, string?>
        {
            ["name"] = "it's",
            ["connector.class"] = "C",
            ["tasks.max"] = "2",
            ["topics"] = "a,b",
        },
        PastedConnector.Parse(text).Settings);

    [Theory]
    [InlineData("", "no JSON object")]
    [InlineData("{}", "no \"connector.class\"")]
    [InlineData("curl \\\n -d '{\n\"größe\":1 \"b\":2}'", "Line 3, column 11")]
    [InlineData("""{"a":topic,"password":"SECRET"}""", "Line 1, column 7: Text needs double quotes.")]
    [InlineData("""{"a":"b" """, "ends too early")]
    [InlineData("""{"connector.class":"C"},"a":1}""", "Line 1, column 23: The configuration ends here")]
    [InlineData("""{"name":"a","config":{"name":"b"}}""", "\"name\" is given twice")]
    [InlineData("""{"a":"\ud83d"}""", "half of a character")]
    public void Parse_errors_give_the_cause_and_position_without_secrets(string text, string expected)
    {
        var error = Assert.Throws<FormatException>(() => PastedConnector.Parse(text)).Message;
        Assert.Contains(expected, error, StringComparison.Ordinal);
        Assert.DoesNotContain("SECRET", error, StringComparison.Ordinal);
    }
}
