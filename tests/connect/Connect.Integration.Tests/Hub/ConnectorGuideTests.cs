using System.Diagnostics;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Hub;

/// <summary>
/// Follows the tutorial in <c>docs/connect/custom-connectors.md</c> in a folder outside the repository, using the
/// NuGet package and the <c>milena</c> executable.
/// </summary>
[Trait("Set", "Full")]
public sealed partial class ConnectorGuideTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("milena-way-").FullName;
    private string _folder = "";

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [SkippableFact]
    public async Task The_tutorial_builds_previews_packs_installs_and_runs_a_connector()
    {
        Skip.IfNot(TestProfile.IsNightly, "it builds and packs two projects; PROFILE=nightly has it");
        Skip.If(OperatingSystem.IsWindows(), "The page's lines are bash.");
        var page = await File.ReadAllTextAsync(Checkout.PathOf("docs/connect/custom-connectors.md"));
        var blocks = Block()
            .Matches(page)
            .Select(match => (Language: match.Groups[1].Value, Text: match.Groups[2].Value))
            .ToList();
        Assert.Equal(["bash", "csharp", "json", "bash", "output", "bash"], blocks.Select(block => block.Language));
        var shownPreview = blocks.Single(block => block.Language == "output");
        blocks.Remove(shownPreview);
        await PublishApiToLocalFeedAsync();
        _folder = _root;
        var printed = new Dictionary<string, string>();
        var options = new[] { "--connect-listen", $"127.0.0.1:{FreePorts.One()}" };
        using var http = new HttpClient { BaseAddress = new Uri($"http://{options[1]}") };
        using var node = new NodeProcess(Path.Combine(_root, "Shop.Greetings", "data"));

        // Save the page's C# and JSON blocks as files, and run its bash blocks line by line.
        foreach (var (language, text) in blocks)
        {
            if (language != "bash")
            {
                await File.WriteAllTextAsync(
                    Path.Combine(_folder, language == "csharp" ? "Class1.cs" : "greetings.json"), text);
                continue;
            }

            foreach (var line in text.Split('\n', StringSplitOptions.RemoveEmptyEntries))
            {
                var words = line.Split(' ');
                if (words[0] == "cd")
                {
                    _folder = Path.Combine(_folder, words[1]);
                }
                else if (line.EndsWith('&'))
                {
                    Assert.Equal("milena --connect-listen 127.0.0.1:8083 &", line);
                    node.Start(options);
                }
                else if (words[0] == "curl")
                {
                    using var body = new StringContent(
                        await File.ReadAllTextAsync(Path.Combine(_folder, "greetings.json")),
                        Encoding.UTF8,
                        "application/json");
                    using var created = await http.PostAsync(new Uri("/connectors", UriKind.Relative), body);
                    Assert.True(created.IsSuccessStatusCode, await created.Content.ReadAsStringAsync());
                }
                else
                {
                    printed[string.Join(' ', words[..3])] = await RunAsync(line);
                }
            }
        }

        Assert.Equal(shownPreview.Text, printed["milena connect preview"]);
        Assert.Contains(
            "source Shop.Greetings.GreetingSource", printed["milena connect install"], StringComparison.Ordinal);
        Assert.Equal("\"hello 1\"", await ReadFirstAsync(node.Address, "greetings"));

        // The node picks up a second version without a restart.
        await RunAsync("dotnet pack -c Release --output packages -p:Version=1.1.0");
        await RunAsync("milena connect install Shop.Greetings --source packages");
        using var plugins = JsonDocument.Parse(
            await http.GetStringAsync(new Uri("/connector-plugins", UriKind.Relative)));
        Assert.Equal(
            ["1.0.0", "1.1.0"],
            plugins.RootElement.EnumerateArray()
                .Where(plugin => plugin.GetProperty("class").GetString() == "Shop.Greetings.GreetingSource")
                .Select(plugin => plugin.GetProperty("version").GetString()));
        Assert.Contains("Shop.Greetings 1.1.0", await RunAsync("milena connect list"), StringComparison.Ordinal);
        Assert.Contains(
            "1.0.0 is removed", await RunAsync("milena connect remove Shop.Greetings:1.0.0"), StringComparison.Ordinal);
        Assert.Contains(
            "Shop.Greetings",
            await RunAsync("milena connect search greetings --source packages"),
            StringComparison.Ordinal);
    }

    /// <summary>
    /// Packs the API of this build, and writes a nuget.config with only two sources: that package, and the local
    /// NuGet cache, which has the dependencies from building the repository.
    /// </summary>
    private async Task PublishApiToLocalFeedAsync()
    {
        _folder = Checkout.InProject("Connect.Api");
        var packed = Path.Combine(_root, "milena");
        // "dotnet add package" takes the highest version of any source, and the machine's cache may hold one of an
        // earlier build.
        await RunAsync($"dotnet pack --no-build -c {Checkout.Configuration} -o {packed} -p:MilenaBuild={int.MaxValue}");
        var cache = (await RunAsync("dotnet nuget locals global-packages --list")).Split(": ")[^1].Trim();
        await File.WriteAllTextAsync(Path.Combine(_root, "nuget.config"), $"""
            <configuration>
              <packageSources><clear /><add key="packed" value="{packed}" /><add key="cache" value="{cache}" /></packageSources>
              <packageSourceMapping>
                <packageSource key="packed"><package pattern="Milena*" /></packageSource>
                <packageSource key="cache"><package pattern="*" /></packageSource>
              </packageSourceMapping>
            </configuration>
            """);
    }

    private static async Task<string?> ReadFirstAsync(string address, string topic)
    {
        var timeout = Wait.Token();
        await using var client = MilenaClient.Connect(address);
        await using var consumer = client.CreateConsumer<string, string>([topic], group: null);
        while (true)
        {
            if (await consumer.NextBatchAsync(timeout) is [var first, ..])
            {
                return first.Value;
            }
        }
    }

    /// <returns>The standard output of the command.</returns>
    private async Task<string> RunAsync(string line)
    {
        var start = new ProcessStartInfo("bash", ["-c", line])
        {
            WorkingDirectory = _folder,
            RedirectStandardOutput = true,
            RedirectStandardError = true
        };
        // The MSBuild variables of the test run must not affect the nested build.
        foreach (var variable in start.Environment.Keys.Where(
            key => key.StartsWith("MSBUILD", StringComparison.OrdinalIgnoreCase)).ToList())
        {
            start.Environment.Remove(variable);
        }

        start.Environment["MSBUILDDISABLENODEREUSE"] = "1";
        if (!line.StartsWith("dotnet nuget", StringComparison.Ordinal))
        {
            start.Environment["NUGET_PACKAGES"] = Path.Combine(_root, "cache");
        }

        start.Environment["PATH"] = $"{Path.GetDirectoryName(NodeProcess.Program)}:{start.Environment["PATH"]}";
        using var process = Process.Start(start)!;
        var timeout = Wait.Token();
        var output = process.StandardOutput.ReadToEndAsync(timeout);
        var error = process.StandardError.ReadToEndAsync(timeout);
        try
        {
            await process.WaitForExitAsync(timeout);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            throw new TimeoutException($"'{line}' did not end within {Wait.Timeout}.");
        }

        Assert.True(process.ExitCode == 0, $"{line}: {await output}{await error}");
        return await output;
    }

    /// <summary>Matches a fenced Markdown code block, capturing its language and content.</summary>
    [GeneratedRegex(@"^```(\w+)\r?\n(.*?)^```\r?$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Block();
}
