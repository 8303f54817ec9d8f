using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Milena.Connectors.Tests.Http;

namespace Milena.Connectors.Tests.Elasticsearch;

/// <summary>
/// An HTTP endpoint in front of a real or mock search engine. It records requests and can fail bulk requests.
/// </summary>
internal abstract class SearchEngine : IAsyncDisposable
{
    private TestService _service = null!;

    public Uri Address => _service.Address;

    public ConcurrentQueue<TestRequest> Requests => _service.Requests;

    public IEnumerable<TestRequest> Bulks => Requests.Where(IsBulk);

    /// <summary>
    /// Each entry handles one bulk request. It can call its argument to run the operations and get the real response.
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

    /// <summary>Returns the sorted ids of the documents in an index.</summary>
    public abstract string[] IdsOf(string index);

    public abstract JsonObject MappingOf(string index);

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    protected static bool IsBulk(TestRequest request) => request.Path.StartsWith("/_bulk", StringComparison.Ordinal);

    protected abstract TestResponse Respond(TestRequest request);
}
