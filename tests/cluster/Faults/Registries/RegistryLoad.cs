using System.Text.Json.Nodes;
using Milena.Faults.Checking;
using Milena.Faults.Nodes;
using Milena.Support;

namespace Milena.Faults.Registries;

/// <summary>
/// Clients that register schemas through all nodes at once. They begin with the first fault that needs them; from then
/// on the registries are looked at after every fault.
/// </summary>
/// <param name="reportViolation">Takes what the registries did wrong.</param>
public sealed class RegistryLoad(RealCluster cluster, int seed, Action<ViolationKind, string> reportViolation)
    : IDisposable
{
    /// <summary>The topic that all registries keep their schemas in.</summary>
    public const string Topic = "_schemas";

    /// <summary>The name prefix of subjects that are deleted repeatedly.</summary>
    internal const string DeletedPrefix = "deleted-";

    private const int Clients = 4;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(120);

    /// <summary>A registry whose cluster did not respond reads from memory for some seconds.</summary>
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(120);

    private readonly RegistryLedger _ledger = new();
    private readonly HttpClient _http = new() { Timeout = RequestTimeout };
    private readonly List<RegistryClient> _clients = [];
    private int _lastNumber;

    /// <summary>How many registrations were acknowledged so far.</summary>
    public int Registered => _ledger.Count;

    /// <summary>Starts the clients unless they're already started.</summary>
    public void Begin()
    {
        if (_clients.Count > 0)
        {
            return;
        }

        Wait.Until(TryDisableCompatibilityChecks, StartTimeout, () => "a schema registry takes changes");
        _clients.AddRange(Enumerable.Range(1, Clients).Select(number => new RegistryClient(
            cluster, _http, number, seed + number, () => Interlocked.Increment(ref _lastNumber) / 2, Acknowledge,
            _ledger.Delete,
            what => reportViolation(ViolationKind.SchemaLost, what))));
    }

    /// <summary>Verifies that each registry lists every acknowledged schema. All nodes must be running.</summary>
    public void Check()
    {
        if (_clients.Count == 0)
        {
            return;
        }

        cluster.WaitUntilAllInSync(Topic);
        foreach (var id in cluster.Ids)
        {
            List<(ViolationKind Kind, string What)> violations = [];
            Wait.TryUntil(
                () =>
                {
                    violations = FindViolations(id);
                    return violations.Count == 0;
                },
                CheckTimeout);
            foreach (var kind in violations.GroupBy(entry => entry.Kind))
            {
                reportViolation(
                    kind.Key, $"the registry of node {id}: {kind.First().What}; {kind.Count()} such in all");
            }
        }
    }

    public void Stop() => _clients.ForEach(client => client.Stop());

    public void Dispose()
    {
        _clients.ForEach(client => client.Dispose());
        _http.Dispose();
    }

    /// <summary>Disables compatibility checks, because the test schemas aren't meant to be compatible.</summary>
    private bool TryDisableCompatibilityChecks()
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, cluster.RegistryOf(cluster.Ids[0]) + "/config");
        request.Content = new StringContent("""{"compatibility":"NONE"}""", mediaType: new("application/json"));
        return TrySend(request) is not null;
    }

    private void Acknowledge(string subject, string schema, int id)
    {
        if (_ledger.Acknowledge(subject, schema, id) is { } wrong)
        {
            reportViolation(ViolationKind.IdReused, wrong);
        }
    }

    private List<(ViolationKind Kind, string What)> FindViolations(int id)
    {
        var registered = _ledger.Registered().Where(entry => !IsDeleted(entry.Subject)).ToList();
        using var request = new HttpRequestMessage(HttpMethod.Get, cluster.RegistryOf(id) + "/schemas?deleted=true");
        if (TrySend(request) is not { } listed)
        {
            return [(ViolationKind.Unavailable, "it does not answer")];
        }

        var schemas = listed.AsArray()
            .Select(node => ParseListedSchema(node!))
            .Where(schema => !IsDeleted(schema.Subject))
            .ToList();
        return [.. _ledger.Check(registered, schemas)];

        static ListedSchema ParseListedSchema(JsonNode node) =>
            new((string)node["subject"]!, (int)node["version"]!, (int)node["id"]!, (string)node["schema"]!);

        static bool IsDeleted(string subject) => subject.StartsWith(DeletedPrefix, StringComparison.Ordinal);
    }

    /// <returns>The response body, or null if the request failed.</returns>
    private JsonNode? TrySend(HttpRequestMessage request)
    {
        try
        {
            using var response = _http.Send(request);
            return response.IsSuccessStatusCode ? JsonNode.Parse(response.Content.ReadAsStream()) : null;
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
        {
            return null;
        }
    }
}
