namespace Milena.Protocol;

/// <summary>A fetch response keeps the log segments of its records open. Dispose it after it has been sent.</summary>
public sealed partial class FetchResponse : IDisposable
{
    public void Dispose()
    {
        foreach (var topic in Responses)
        {
            foreach (var partition in topic.Partitions)
            {
                partition.Records.Dispose();
            }
        }
    }
}
