namespace Milena.Tier;

/// <summary>How many bytes may go in a second.</summary>
public interface ITierLimit
{
    /// <summary>How long nothing more may go; zero while the limit is kept.</summary>
    TimeSpan Pause { get; }

    void Record(long bytes);
}
