namespace Milena.Tier;

/// <summary>A limit of bytes per second.</summary>
public interface ITierLimit
{
    /// <summary>How long to transfer nothing; zero while the rate is within the limit.</summary>
    TimeSpan Pause { get; }

    void Record(long bytes);
}
