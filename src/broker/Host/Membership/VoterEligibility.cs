using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Settings;
using Milena.Storage;

namespace Milena.Host.Membership;

/// <summary>Decides whether this node may be made a voter of the metadata quorum automatically.</summary>
/// <remarks>
/// A former voter is added again only if the cluster itself took its vote. If an administrator removed it, an
/// administrator must add it. The file <c>milena-voted</c> beside the metadata log remembers the vote after a snapshot
/// has replaced the start of the log. Thread-safe.
/// </remarks>
internal sealed class VoterEligibility
{
    public const string FileName = "milena-voted";

    private readonly IDisk _disk;
    private readonly string _path;
    private readonly bool _isAutoJoinEnabled;
    private volatile bool _hasVoted;

    /// <param name="directory">The directory of the metadata log.</param>
    public VoterEligibility(IDisk disk, string directory, StaticSettings settings)
    {
        _disk = disk;
        _path = Path.Combine(directory, FileName);
        var autoJoin = settings.FindSet("controller.quorum.auto.join.enable");
        _isAutoJoinEnabled = autoJoin is null || bool.Parse(autoJoin);
        _hasVoted = disk.FileExists(_path);
    }

    public bool CanBecomeVoter(QuorumStatus status, MetadataImage image, ReplicaKey self)
    {
        var isFormerVoter = _hasVoted || status.HasVoted;
        return isFormerVoter ? VoterLedger.Of(image).Released.Contains(self) : _isAutoJoinEnabled;
    }

    /// <summary>Persists the fact that this node is or was a voter, if the status shows it.</summary>
    public void Observe(QuorumStatus status)
    {
        if (status.HasVoted && !_hasVoted)
        {
            _disk.Replace(_path, [], sync: true);
            _hasVoted = true;
        }
    }
}
