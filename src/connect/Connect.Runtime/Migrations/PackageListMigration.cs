using System.Text;
using Milena.Model;

namespace Milena.Connect.Runtime;

/// <summary>
/// Converts a package list of 0.3.0 or 0.4.0. It names no ids, and is signed for the topic to which it was written.
/// </summary>
/// <remarks>The list is converted when it is read, because a copy of the topic may take no writes.</remarks>
internal static class PackageListMigration
{
    /// <param name="history">The history of the topic that has the list now.</param>
    /// <param name="isSignedFor">Checks the list's signature for one id.</param>
    /// <returns>The JSON with both ids; the same JSON if it has them, or if its signature is not valid.</returns>
    public static byte[] AddIds(byte[] json, LogHistory history, Func<Guid, bool> isSignedFor)
    {
        if (PackageList.FindLogId(json) is not null)
        {
            return json;
        }

        // The log id of a restored or mirrored topic is the id of its original.
        Guid[] candidates = [history.TopicId, history.LogId];
        if (candidates.Where(isSignedFor).ToList() is not [var id, ..])
        {
            return json;
        }

        // The last byte is the object's closing brace.
        return [.. json[..^1], .. Encoding.ASCII.GetBytes($",\"topicId\":\"{id}\",\"logId\":\"{id}\"}}")];
    }
}
