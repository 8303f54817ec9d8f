using System.CommandLine;
using System.Globalization;
using Milena.Cli.Services;
using Milena.Connect.Api;
using Milena.Connect.Runtime;

namespace Milena.Cli.Plugins;

/// <summary>Validates a connector's configuration, and prints sample records of a source connector.</summary>
public sealed class ConnectPreviewCommand(PluginHost host) : ConnectCommand(host)
{
    private const string CountOption = "--count";
    private const int DefaultCount = 10;

    /// <summary>How long to wait for each record. An external server may need some time for the first.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    public override string Name => "connect preview";

    public override string Summary => "try a connector's configuration";

    public override string Help => $"""
        FILE [--count N] [--plugins FOLDER]

        FILE is the JSON document that creates the connector over HTTP, or its settings alone, as JSON or as properties.
        A source is run until it has given N records, 10 by default, which are printed
        as they would stand in their topics, one line of JSON for each. Nothing is stored, and no broker is needed. A sink's settings are checked, and nothing is written.

        {PluginsHelp}
                             For a connector that is not packed yet: the output folder of its build, such as bin/Release/net11.0

        Exit code: 0 the connector works, 1 its settings are wrong, it fails or it drops records, 2 the arguments are wrong.
        """;

    public override IReadOnlyList<Option> Options => CreateOptions(CountOption);

    private protected override async Task<int> WorkAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var options = new Arguments(arguments, Options);
        var count = ReadCount(options);
        var file = options.TheWord("FILE");
        var (settings, name) = ConnectorFile.Read(file, terminal.Errors.WriteLine);
        if (name is not null)
        {
            settings.TryAdd("name", name);
        }

        using var logs = Host.OpenLogs();
        var plugins =
            new PluginCatalog([.. Host.BuiltIn()], GetPluginPath(options), logs.CreateLogger("Milena.Connect"));
        await using var preview = new ConnectorPreview(
            settings.ToJsonString(), plugins, sentence => terminal.Errors.WriteLine(sentence), logs);
        if (await preview.FindProblemsAsync(CancellationToken.None) is { Count: > 0 } problems)
        {
            throw new ConfigException($"{file} is refused: {string.Join(Environment.NewLine + "  ", problems)}");
        }

        if (!preview.IsSource)
        {
            foreach (var line in preview.Describe())
            {
                await terminal.Output.WriteLineAsync(line);
            }

            return ExitCodes.Success;
        }

        return await PrintSourceRecordsAsync(preview, count, terminal);
    }

    private static int ReadCount(Arguments options)
    {
        if (options.Find(CountOption) is not { } text)
        {
            return DefaultCount;
        }

        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var count) || count <= 0)
        {
            throw new CommandException($"'{text}' is no value for {CountOption}: it takes a whole number from 1 on.");
        }

        return count;
    }

    /// <returns>The exit code.</returns>
    private static async Task<int> PrintSourceRecordsAsync(ConnectorPreview preview, int count, Terminal terminal)
    {
        var printedRecords = 0;
        try
        {
            await foreach (var record in preview.ReadAsync(count, Timeout, CancellationToken.None))
            {
                await terminal.Output.WriteLineAsync(record.ToString());
                printedRecords++;
            }
        }
        catch (Exception e)
        {
            // Third-party code can throw any exception. Its own message is the most useful one.
            throw new ConnectException($"The connector has failed: {preview.Hide(e.Message)}", e);
        }

        return printedRecords > 0 && preview.DroppedRecords == 0 ? ExitCodes.Success : ExitCodes.Failure;
    }
}
