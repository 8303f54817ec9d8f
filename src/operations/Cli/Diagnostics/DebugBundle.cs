using System.Collections.Concurrent;
using System.IO.Compression;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Milena.Cli.Resources;
using Milena.Cli.Services;
using Milena.Client.Sql;
using Milena.Operations;
using Milena.Operations.Sql;

namespace Milena.Cli.Diagnostics;

/// <summary>
/// Collects the parts of a debug bundle. Most are the JSON of other commands, each with its own connection and time
/// limits.
/// </summary>
/// <param name="connectionArguments">
/// The arguments, such as --server, with which those commands reach the brokers.
/// </param>
/// <param name="settings">The login and the certificates for the nodes' metrics.</param>
internal sealed class DebugBundle(
    IReadOnlyList<string> connectionArguments, ServiceConnections services, ClientSettings settings)
{
    /// <summary>The maximum number of characters taken from the end of a log.</summary>
    private const int MaxLogCharacters = 16 << 20;

    private const int MaxConcurrency = 4;

    /// <summary>
    /// The maximum number of failed runs of a describe command. Each run may wait for an unresponsive broker.
    /// </summary>
    private const int MaxFailures = 5;

    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web)
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly ConcurrentDictionary<string, string> _parts = [];
    private readonly ConcurrentQueue<string> _missing = [];
    private readonly Secrets _secrets = new();

    /// <summary>A sentence for each part that is missing or incomplete.</summary>
    public IReadOnlyList<string> Missing => [.. _missing.Select(_secrets.Hide).Order(StringComparer.Ordinal)];

    /// <param name="metrics">The addresses of nodes' metrics.</param>
    /// <param name="logs">The files with nodes' logs.</param>
    public async Task CollectAsync(IReadOnlyList<string> metrics, IReadOnlyList<string> logs)
    {
        _parts["versions/program.txt"] = $"""
            program: {Assembly.GetEntryAssembly()?.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion}
            runtime: {RuntimeInformation.FrameworkDescription}
            system: {RuntimeInformation.OSDescription}, {RuntimeInformation.ProcessArchitecture}, {Environment.ProcessorCount} processors
            time: {DateTimeOffset.UtcNow:O}

            """;
        if (metrics.Count == 0)
        {
            _missing.Enqueue("metrics: Name the address of each node with --metrics URL.");
        }

        if (logs.Count == 0)
        {
            _missing.Enqueue("logs: Nodes do not send their logs. Name each with --log FILE.");
        }

        List<Func<Task>> parts =
        [
            CollectBrokersAsync,
            () => CollectCommandOutputAsync(RecordTexts.Findings, "doctor"),
            () => CollectCommandOutputAsync("cluster/health.jsonl", "cluster", "health"),
            () => CollectCommandOutputAsync("cluster/quorum.jsonl", "cluster", "quorum"),
            () => CollectCommandOutputAsync("cluster/log-directories.jsonl", "partition", "directories"),
            () => CollectCommandOutputAsync("cluster/reassignments.jsonl", "partition", "moves"),
            () => CollectCommandOutputAsync("cluster/transactions.jsonl", "transaction", "list"),
            () => CollectCommandOutputAsync("cluster/quotas.jsonl", "quota", "list"),
            () => CollectCommandOutputAsync("versions/features.jsonl", "cluster", "features"),
            () => ListAndDescribeAsync("topic", "--internal"),
            () => ListAndDescribeAsync("group"),
            () => CollectServiceJsonAsync("schemas/subjects.json", Service.Registry, "subjects"),
            CollectConnectorsAsync,
            () => CollectServiceJsonAsync("versions/connect.json", Service.Connect, ""),
            () => CollectPartAsync(RecordTexts.SqlCatalog, ReadSqlCatalogAsync),
            () => CollectServiceJsonAsync("versions/sql.json", Service.Sql, "info"),
        ];
        foreach (var (index, url) in metrics.Index())
        {
            parts.Add(() => CollectMetricsAsync($"{RecordTexts.Metrics}{index + 1}.txt", url));
        }

        foreach (var (index, path) in logs.Index())
        {
            var name = $"{RecordTexts.Logs}{index + 1}-{Path.GetFileName(path)}";
            parts.Add(() => CollectPartAsync(name, () => ReadLogTailAsync(path)));
        }

        await Parallel.ForEachAsync(
            parts, new ParallelOptions { MaxDegreeOfParallelism = MaxConcurrency }, async (part, _) => await part());
    }

    /// <summary>
    /// Writes all parts. Secrets are redacted only here, because one part may quote a secret found in another.
    /// </summary>
    public void WriteTo(ZipArchive zip)
    {
        _parts["missing.txt"] = string.Concat(Missing.Select(line => $"{line}\n"));
        foreach (var (name, collected) in _parts.OrderBy(part => part.Key, StringComparer.Ordinal))
        {
            var text = RecordTexts.RemoveFrom(name, collected);
            using var entry = new StreamWriter(zip.CreateEntry(name).Open());
            var isJson = Path.GetExtension(name) is ".json" or ".jsonl"
                && !name.StartsWith(RecordTexts.Logs, StringComparison.Ordinal);
            if (isJson)
            {
                entry.Write(
                    string.Concat(ParseJsonLines(text).Select(node => $"{RedactSecrets(node)?.ToJsonString(Json)}\n")));
            }
            else
            {
                entry.Write(_secrets.Hide(text));
            }
        }
    }

    private static IEnumerable<JsonNode?> ParseJsonLines(string lines) =>
        lines.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line));

    private static async Task<string> ReadLogTailAsync(string path)
    {
        // Read from the start instead of seeking: a pipe cannot seek, and the byte order mark determines the encoding.
        using var reader = new StreamReader(
            new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete));
        var blocks = new Queue<string>();
        var buffer = new char[1 << 16];
        var isTruncated = false;
        while (await reader.ReadBlockAsync(buffer) is > 0 and var count)
        {
            blocks.Enqueue(new string(buffer, 0, count));
            if (blocks.Count > MaxLogCharacters / buffer.Length)
            {
                blocks.Dequeue();
                isTruncated = true;
            }
        }

        var text = string.Concat(blocks);
        if (!isTruncated)
        {
            return text;
        }

        // Drop the partial first line: it could hold the rest of a secret.
        var firstLineEnd = text.IndexOf('\n');
        return firstLineEnd >= 0 ? text[(firstLineEnd + 1)..] : "";
    }

    /// <summary>
    /// Redacts secrets in each unescaped string, and the values of settings whose names indicate a secret.
    /// </summary>
    private JsonNode? RedactSecrets(JsonNode? node) => node switch
    {
        JsonObject members =>
            new JsonObject(members.Select(member => KeyValuePair.Create(member.Key, RedactMember(members, member)))),
        JsonArray items => new JsonArray([.. items.Select(RedactSecrets)]),
        JsonValue value when value.TryGetValue<string>(out var text) => _secrets.Hide(text),
        _ => node?.DeepClone(),
    };

    private JsonNode? RedactMember(JsonObject parent, KeyValuePair<string, JsonNode?> member)
    {
        var isSecretSetting = member is { Key: "value", Value: { } value }
            && parent["setting"] is { } name
            && Secrets.IsSecret($"{name}", $"{value}");
        return isSecretSetting ? Secrets.Hidden : RedactSecrets(member.Value);
    }

    private async Task CollectBrokersAsync()
    {
        var brokers = await CollectCommandOutputAsync("cluster/brokers.jsonl", "cluster", "brokers");
        await CollectCommandOutputAsync("settings/all-brokers.jsonl", "config", "describe", "broker", "all");
        await Task.WhenAll(brokers.Select(broker => $"{broker?["broker"]}")
            .Select(
                id => CollectCommandOutputAsync(
                    $"settings/broker-{id}.jsonl", "config", "describe", "broker", id, "--all")));
    }

    private async Task ListAndDescribeAsync(string kind, params string[] options)
    {
        var listed = await CollectCommandOutputAsync($"{kind}s/list.jsonl", [kind, "list", .. options]);
        var names = listed.Select(node => $"{node?[kind]}").ToList();
        var processedCount = 0;
        for (var runs = 0; processedCount < names.Count && runs < MaxFailures; runs++)
        {
            var described =
                await CollectCommandOutputAsync(
                    $"{kind}s/details.jsonl", [kind, "describe", "--", .. names[processedCount..]]);
            // The command ends at the first name that fails, such as one that was deleted meanwhile. Skip that name.
            processedCount += described.Count + 1;
            if (processedCount < names.Count && runs + 1 == MaxFailures)
            {
                _missing.Enqueue(
                    $"{kind}s/details.jsonl: After {MaxFailures} failures, the last {names.Count - processedCount} are left out.");
            }
        }
    }

    /// <returns>The JSON lines that the command wrote, even if it failed afterwards.</returns>
    private async Task<List<JsonNode?>> CollectCommandOutputAsync(string name, params string[] words)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var errors = new StringWriter();
        var optionsEnd = words.TakeWhile(word => word != "--").Count();
        var exitCode = await new CommandTree([]).RunAsync(
            [.. words[..optionsEnd], .. connectionArguments, "--output", "json", .. words[optionsEnd..]],
            new Terminal(output, errors));
        // Exit code 1 without an error message is a valid negative result, such as an unhealthy cluster.
        if (exitCode != ExitCodes.Success && errors.ToString().Trim() is { Length: > 0 } error)
        {
            _missing.Enqueue(
                $"{name}: {error.Replace($"{CommandTree.Program}: ", "", StringComparison.Ordinal).ReplaceLineEndings(" ")}");
        }

        if (exitCode == ExitCodes.Success || output.ToString().Length > 0)
        {
            _parts[name] = _parts.GetValueOrDefault(name) + output;
        }

        return [.. ParseJsonLines(output.ToString())];
    }

    private async Task CollectConnectorsAsync()
    {
        await CollectPartAsync("connectors/settings.yaml", async () =>
            ResourceWriter.TextOf(await services.Servers.ExportAsync("connectors", new(), _secrets, _missing.Enqueue)));
        await CollectServiceJsonAsync(RecordTexts.ConnectorStatus, Service.Connect, "connectors?expand=status");
        await CollectServiceJsonAsync("versions/plugins.json", Service.Connect, "connector-plugins");
    }

    private async Task<string> ReadSqlCatalogAsync()
    {
        using var sql = new SqlClient(services.GetOrOpenClient(Service.Sql));
        return JsonSerializer.Serialize(await SqlCatalog.LoadAsync(sql), Json);
    }

    private Task CollectServiceJsonAsync(string name, Service service, string path) =>
        CollectPartAsync(name, async () =>
        {
            var json = await services.GetOrOpenClient(service).GetStringAsync(new Uri(path, UriKind.Relative));
            return JsonNode.Parse(json)?.ToJsonString() ?? "null";
        });

    /// <summary>Fetches a node's metrics. Without TLS, only credentials in the URL are sent.</summary>
    private Task CollectMetricsAsync(string name, string url) => CollectPartAsync(name, async () =>
    {
        var given = ServiceConnections.ParseUrl(url, "--metrics");
        var hasTls = given.Scheme == Uri.UriSchemeHttps;
        using var http = ServiceConnections.Open(given, hasTls ? settings : ClientSettings.None);
        var address = http.BaseAddress!;
        var hasPath = address.AbsolutePath != "/";
        var page = hasPath ? new Uri(address.AbsoluteUri.TrimEnd('/')) : new Uri(address, "metrics");
        return $"# {page}\n{await http.GetStringAsync(page)}";
    });

    private async Task CollectPartAsync(string name, Func<Task<string>> read)
    {
        try
        {
            _parts[name] = await read();
        }
        catch (Exception e)
            when (e is CommandException or IOException or UnauthorizedAccessException or ArgumentException
                || ServiceConnections.IsServiceError(e))
        {
            _missing.Enqueue($"{name}: {e.Message.ReplaceLineEndings(" ")}");
        }
    }
}
