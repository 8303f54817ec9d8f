namespace Milena.Repository.Tests;

/// <summary>One node with all services, for the guides that start no node of their own.</summary>
/// <remarks>Users also run several guides on one node in any order, so the guides must use distinct names.</remarks>
[CollectionDefinition(Collection)]
public sealed class SharedReader : ICollectionFixture<SharedReader>, IDisposable
{
    public const string Collection = "Guides on one node";

    /// <summary>A sink whose session ends on a stalled machine writes its records again, which outputs show.</summary>
    private static readonly CodeBlock Start = new(
        "bash",
        "milena start --set connect.session.timeout.ms=300000 --set connect.consumer.session.timeout.ms=300000");

    // Created lazily, because a missing bash can skip a test only from within the test, not from a fixture constructor.
    private readonly Lazy<ReaderOfGuide> _reader =
        new(() => new ReaderOfGuide(Start, "registry", "rest", "connect", "sql"));

    internal ReaderOfGuide Reader => _reader.Value;

    public void Dispose()
    {
        if (_reader.IsValueCreated)
        {
            Reader.Dispose();
        }
    }
}
