using System.Net.Http.Json;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.Captured;

/// <summary>Node processes with Connect, SQL and a registry. Requests go to the first node.</summary>
internal sealed class CaptureCluster : IDisposable
{
    private static readonly string[] Services = ["cluster", "quorum", "registry", "connect", "sql", "postgres"];

    private readonly HttpClient _http = new() { Timeout = Wait.Timeout };
    private readonly List<Member> _members;
    private readonly string[] _settings;

    /// <param name="settings">NAME=VALUE.</param>
    public CaptureCluster(int nodeCount, params string[] settings)
    {
        _settings = settings;
        _members = [.. Enumerable.Range(1, nodeCount).Select(
            id => new Member(id, new NodeProcess(), Services.ToDictionary(name => name, _ => FreePorts.One())))];
        try
        {
            Task.WaitAll(_members.Select(member => Task.Run(() => Start(member))));
        }
        catch (AggregateException)
        {
            Dispose();
            throw;
        }

        Sql = new SqlConnection(_members[0].Ports["postgres"]);
    }

    public SqlConnection Sql { get; }

    public string BootstrapServer => _members[0].Process.Address;

    /// <summary>Kills a node and starts it again.</summary>
    public void Restart(Random random)
    {
        var member = _members[random.Next(_members.Count)];
        member.Process.Kill();
        Start(member);
    }

    public Task CreateConnectorAsync(string name, Dictionary<string, string> settings) => Wait.UntilAsync(
        async () =>
        {
            using var response = await _http.PutAsJsonAsync(GetUrl("connect", $"connectors/{name}/config"), settings);
            return await response.Content.ReadAsStringAsync();
        },
        answer => answer.Contains("\"tasks\"", StringComparison.Ordinal));

    public async Task DeleteConnectorAsync(string name)
    {
        using var response = await _http.DeleteAsync(GetUrl("connect", $"connectors/{name}"));
        response.EnsureSuccessStatusCode();
    }

    /// <summary>Waits until a topic has at least this many records.</summary>
    public Task WaitForRecordsAsync(string connector, string topic, int count) => WaitForAsync(
        connector,
        $"SELECT count(*) >= {count} FROM topics.\"{topic}\"",
        result => result.Rows is ["t"],
        $"{count} records");

    /// <summary>Repeats a query until it gives these rows.</summary>
    public Task<SqlResult> WaitForRowsAsync(string connector, string query, List<string> rows) => WaitForAsync(
        connector, query, result => result.Error is null && result.Rows.SequenceEqual(rows), string.Join('\n', rows));

    /// <param name="connector">Its status goes into the message of a failure.</param>
    public async Task<SqlResult> WaitForAsync(
        string connector, string query, Func<SqlResult, bool> isExpected, string expected)
    {
        try
        {
            return await Wait.UntilAsync(
                () => Sql.TryRunAsync(query), isExpected, result => $"It gives:\n{result}", $"{query}:\n{expected}");
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"{e.Message}\n{await FetchStatusAsync(connector)}", e);
        }
    }

    /// <summary>Waits until the JSON of a connector's status has a text, or no longer has it.</summary>
    public Task WaitForStatusAsync(string connector, string text, bool isPresent = true) => Wait.UntilAsync(
        () => FetchStatusAsync(connector), status => status.Contains(text, StringComparison.Ordinal) == isPresent);

    /// <summary>Posts a statement to ksqlDB's API, and returns the response.</summary>
    public async Task<string> PostAsync(string path, string statement)
    {
        var request = new
        {
            ksql = statement,
            streamsProperties = new Dictionary<string, string>
            {
                ["auto.offset.reset"] = "earliest",
                ["commit.interval.ms"] = "100",
            },
        };
        using var response = await _http.PostAsJsonAsync(GetUrl("sql", path), request);
        var text = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, text);
        return text;
    }

    public void Dispose()
    {
        _http.Dispose();
        _members.ForEach(member => member.Process.Dispose());
    }

    private async Task<string> FetchStatusAsync(string connector)
    {
        using var response = await _http.GetAsync(GetUrl("connect", $"connectors/{connector}/status"));
        return await response.Content.ReadAsStringAsync();
    }

    private Uri GetUrl(string service, string path) => new($"http://127.0.0.1:{_members[0].Ports[service]}/{path}");

    private void Start(Member member)
    {
        var seeds = string.Join(',', _members.Select(other => $"127.0.0.1:{other.Ports["cluster"]}"));
        string[] membership = _members.Count == 1 ? [] : ["--node-id", $"{member.Id}", "--join", seeds];
        member.Process.StartCommand(
        [
            NodeProcess.Program, "start", "--data", member.Process.Data, "--listen", member.Process.Address,
            .. member.Ports.SelectMany(port => new[] { $"--{port.Key}-listen", $"127.0.0.1:{port.Value}" }),
            .. membership,
            .. NodeProcess.SmallCoordinators,
            .. _settings.SelectMany(setting => new[] { "--set", setting }),
        ]);
    }

    private sealed record Member(int Id, NodeProcess Process, Dictionary<string, int> Ports);
}
