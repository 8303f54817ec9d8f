using Milena.Metadata.Quorum;
using Milena.Settings;
using Milena.Storage;

namespace Milena.Host.Membership;

/// <summary>Decides whether this node may be made a voter of the metadata quorum automatically.</summary>
/// <remarks>
/// A current or former voter is never added automatically: if an administrator removed it, an administrator must add it
/// again. The file <c>milena-voted</c> beside the metadata log remembers this after a snapshot has replaced the start
/// of the log. Thread-safe.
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

    public bool CanBecomeVoter(QuorumStatus status) => _isAutoJoinEnabled && !_hasVoted && !status.HasVoted;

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
