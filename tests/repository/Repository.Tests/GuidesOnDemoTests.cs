using Milena.Compatibility.Tests.Conformance;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// Runs several guides against one <c>milena demo</c> node, to detect name collisions among the guides and the demo.
/// </summary>
[Trait("Set", "Full")]
public sealed class GuidesOnDemoTests
{
    [SkippableFact]
    public void The_guides_for_connectors_SQL_and_resources_do_not_collide()
    {
        Clients.Require("sqlite3", "apt-get install sqlite3");
        using var reader = new ReaderOfGuide(
            new CodeBlock("bash", $"milena demo --console-listen 127.0.0.1:{FreePorts.One()}"),
            "registry",
            "connect",
            "sql");
        reader.Node.AwaitOutput("Ctrl+C");

        ConnectGuideTests.RunFirstConnectors(reader, comparesOutput: false);

        SqlGuideTests.Run(reader, SqlGuideTests.SqlOf("README"));
        SqlGuideTests.Run(reader, SqlGuideTests.SqlOf("queries"));
        SqlGuideTests.Run(reader, SqlGuideTests.SqlOf("statements").With("/tmp/", $"{reader.Run("pwd").TrimEnd()}/"));

        var resources = Page.Guide("operate/resources");
        reader.Run($"cat > payments.yaml <<'END'\n{resources.GetSingleBlock("yaml", "payments_large").Text}END");
        // The page applies the file to a plain node. This one also has the streams of the demo and of other guides.
        var apply = resources.GetSingleBlock("bash", "milena apply payments.yaml")
            .With("payments.yaml", $"payments.yaml {reader.ServiceOptions} 2>&1 | grep -v 'Not in the file'");
        Assert.Contains("+ stream PAYMENTS_LARGE", reader.Run(apply), StringComparison.Ordinal);
        var roundTrip = resources.GetSingleBlock("bash", "milena export").Lines.Select(
            line => $"{line.Command} {reader.ServiceOptions}");
        Assert.StartsWith("Nothing would change.", reader.Run(string.Join('\n', roundTrip)), StringComparison.Ordinal);
    }
}
