namespace Milena.Repository.Tests;

/// <summary>One node with all services, for the guides that start no node of their own.</summary>
/// <remarks>A user also runs several guides on one node, in any order. So their names must differ.</remarks>
[CollectionDefinition(Collection)]
public sealed class SharedReader : ICollectionFixture<SharedReader>, IDisposable
{
    public const string Collection = "Guides on one node";

    // Only a test can be skipped when bash is missing, and a fixture's constructor cannot.
    private readonly Lazy<ReaderOfGuide> _reader =
        new(() => new ReaderOfGuide(services: ["registry", "rest", "connect", "sql"]));

    internal ReaderOfGuide Reader => _reader.Value;

    public void Dispose()
    {
        if (_reader.IsValueCreated)
        {
            Reader.Dispose();
        }
    }
}
