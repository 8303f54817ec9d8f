using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Milena.Connectors.Tests.Http;

namespace Milena.Connectors.Tests.Elasticsearch;

/// <summary>An engine behind an address of its own, which records requests and can make bulk requests fail.</summary>
internal abstract class SearchEngine : IAsyncDisposable
{
    private TestService _service = null!;

    public Uri Address => _service.Address;

    public ConcurrentQueue<TestRequest> Requests => _service.Requests;

    public IEnumerable<TestRequest> Bulks => Requests.Where(IsBulk);

    /// <summary>
    /// Each makes the response to one bulk request. Its argument does the operations, and gives the engine's response.
    /// </summary>
    public ConcurrentQueue<Func<Func<TestResponse>, TestResponse>> Faults { get; } = [];

    public async Task<SearchEngine> StartAsync(X509Certificate2? certificate = null)
    {
        _service = await TestService.StartAsync(
            request =>
                IsBulk(request) && Faults.TryDequeue(out var fault) ? fault(() => Respond(request)) : Respond(request),
            certificate);
        return this;
    }

    public abstract void Create(string index, string mapping);

    public abstract string? SourceOf(string index, string id);

    /// <summary>Sorted.</summary>
    public abstract string[] IdsOf(string index);

    public abstract JsonObject MappingOf(string index);

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    protected static bool IsBulk(TestRequest request) => request.Path.StartsWith("/_bulk", StringComparison.Ordinal);

    protected abstract TestResponse Respond(TestRequest request);
}
