namespace Milena.Operations.Tests.Releases.Features;

/// <summary>One kind of stored state, which is made and checked only through the interfaces that users have.</summary>
internal abstract class Feature(Fixture fixture, string firstRelease)
{
    public const string FirstReleaseWithBackups = "0.2.0";

    public string FirstRelease => firstRelease;

    /// <summary>If false, the recorder creates the state after the backup.</summary>
    public virtual bool IsInBackup => true;

    protected Fixture Fixture => fixture;

    protected FixtureNode Node => fixture.Node;

    /// <summary>Runs only in the recorder.</summary>
    public abstract Task CreateAsync();

    /// <summary>Adds input, and checks a result that needs the state of the earlier rounds.</summary>
    /// <param name="round">The release has run round 0. This build runs the later ones.</param>
    /// <returns>Completes when the results and positions are stored.</returns>
    public abstract Task WorkAsync(int round);

    /// <summary>Adds what the node says now. After a restore, it leaves out what a backup does not hold.</summary>
    public abstract Task DescribeAsync(Facts facts);

    /// <summary>Returns a line for each round from 0 to this one.</summary>
    protected static List<string> ListRounds(int round, Func<int, string> format) =>
        [.. Enumerable.Range(0, round + 1).Select(format)];
}
