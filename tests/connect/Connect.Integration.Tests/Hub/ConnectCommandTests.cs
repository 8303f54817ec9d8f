using System.Diagnostics;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Hub;

/// <summary>Tests the <c>milena connect</c> command without contacting a package feed.</summary>
public sealed class ConnectCommandTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-commands-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(0, "Milena.Connectors.Files", "search files --type sink --support built-in")]
    [InlineData(0, "Milena.Connect.Runtime", "search HoistField --support built-in")]
    [InlineData(1, "Nothing was found", "search nonsense --support built-in")]
    [InlineData(2, "source, sink, transform, converter", "search --type nonsense")]
    [InlineData(2, "nowhere.json cannot be read", "preview nowhere.json")]
    [InlineData(1, "no folder that exists", "install Acme.Say --source nowhere")]
    [InlineData(2, "NAME is missing", "install")]
    [InlineData(1, "Acme.Say is not installed", "remove Acme.Say")]
    [InlineData(0, "Nothing is installed", "list")]
    public void Each_subcommand_prints_the_expected_message_and_exit_code(
        int exitCode, string expected, string arguments)
    {
        var (code, printed) = Run(arguments.Split(' '));

        Assert.Contains(expected, printed, StringComparison.Ordinal);
        Assert.Equal(exitCode, code);
    }

    [Fact]
    public void The_plugin_folder_comes_from_the_node_configuration()
    {
        var file = Path.Combine(_folder, "server.properties");
        // In a properties file, a backslash begins an escape.
        var plugins = Path.Combine(_folder, "mine").Replace('\\', '/');
        File.WriteAllText(file, $"node.id=1\nplugin.path={plugins}\n");

        Assert.Contains(plugins, Run("list", "--config", file).Printed.Replace('\\', '/'), StringComparison.Ordinal);
        Assert.Contains(
            Path.Combine(_folder, "other", "plugins"),
            Run("list", "--data", Path.Combine(_folder, "other")).Printed,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(
        "# Kafka's own\r\nname=local\r\nconnector.class=FileStreamSource\r\nfile=Köln.txt\r\ntopic=lines\r\n",
        0,
        "\"value\":\"first\"")]
    [InlineData(
        "// ours\n{\"connector.class\": \"FileStreamSource\", \"file\": \"Köln.txt\", \"topic\": \"a\",}",
        0,
        "\"value\":\"first\"")]
    [InlineData("{\n\"a\": 1,\n\"b\" 2}", 2, "cannot be read: Line 3, byte 5: ")]
    public void Settings_are_JSON_or_properties(string settings, int exitCode, string expected)
    {
        File.WriteAllText(Path.Combine(_folder, "Köln.txt"), "first\n");
        File.WriteAllText(Path.Combine(_folder, "settings"), settings);

        var (code, printed) = Run("preview", "settings", "--count", "1");

        Assert.Contains(expected, printed, StringComparison.Ordinal);
        Assert.Equal(exitCode, code);
    }

    [Fact]
    public void A_preview_does_not_move_or_delete_input_files()
    {
        var folder = Directory.CreateDirectory(Path.Combine(_folder, "in")).FullName;
        foreach (var (name, text) in new[]
        {
            ("a.csv", "id,n\n1,3,50\n2,4,20\n3,5,10\n"),
            ("b.csv", "\n"),
            ("c.csv", "id,n\n1,7\n"),
        })
        {
            File.WriteAllText(Path.Combine(folder, name), text);
            File.SetLastWriteTimeUtc(Path.Combine(folder, name), DateTime.UtcNow.AddHours(-1));
        }

        File.WriteAllText(
            Path.Combine(_folder, "settings"),
            "connector.class=SpoolDirCsvSourceConnector\ntopic=a\ninput.path=in\ncleanup.policy=DELETE\nhalt.on.error=false\n");

        var (_, printed) = Run("preview", "settings", "--count", "1");

        Assert.Contains("because this is a preview", printed, StringComparison.Ordinal);
        Assert.Equal(
            ["a.csv", "b.csv", "c.csv"], Directory.GetFileSystemEntries(folder).Select(Path.GetFileName).Order());
    }

    [SkippableFact]
    public void The_SQL_Server_driver_requires_invariant_globalization_to_be_turned_off()
    {
        Skip.IfNot(TestProfile.IsNightly, "the preview waits half a minute, and needs libicu; PROFILE=nightly has it");
        File.WriteAllText(
            Path.Combine(_folder, "settings"),
            $"connector.class=JdbcSource\nconnection.url=jdbc:sqlserver://127.0.0.1:{FreePorts.One()}\n");

        Assert.Contains(
            "DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=false",
            Run("preview", "settings").Printed,
            StringComparison.Ordinal);
        Assert.Contains(
            "Waits for SQL Server", Run(["preview", "settings"], isInvariant: false).Printed, StringComparison.Ordinal);
    }

    private (int ExitCode, string Printed) Run(params string[] arguments) => Run(arguments, isInvariant: true);

    private (int ExitCode, string Printed) Run(string[] arguments, bool isInvariant)
    {
        using var process = Process.Start(
            new ProcessStartInfo(NodeProcess.Program, ["connect", .. arguments])
            {
                WorkingDirectory = _folder,
                Environment = { ["DOTNET_SYSTEM_GLOBALIZATION_INVARIANT"] = isInvariant ? null : "false" },
                RedirectStandardOutput = true,
                RedirectStandardError = true
            })!;
        var errors = process.StandardError.ReadToEndAsync();
        var printed = process.StandardOutput.ReadToEnd() + errors.GetAwaiter().GetResult();
        process.WaitForExit();
        return (process.ExitCode, printed);
    }
}
