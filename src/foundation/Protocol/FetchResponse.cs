namespace Milena.Protocol;

/// <summary>Keeps the segments that hold its records open until it has been sent.</summary>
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
