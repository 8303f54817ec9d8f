using Milena.Security;

namespace Milena.Connect.Runtime;

/// <summary>What a worker needs to share packages with the other workers of its cluster.</summary>
/// <remarks>
/// This is not a record, because a record's <see cref="object.ToString"/> would print the secret key.
/// </remarks>
public sealed class HubOptions
{
    /// <summary>
    /// The topic with the list of installed packages, and with each node's report on installing them.
    /// </summary>
    public const string ListTopic = "_connect-hub";

    /// <summary>The topic with the files of the installed packages.</summary>
    public const string FilesTopic = "_connect-hub-files";

    /// <summary>The id of this worker's node.</summary>
    public required int Node { get; init; }

    /// <summary>Where the packages are unpacked. The worker deletes all other folders in it.</summary>
    public required string Folder { get; init; }

    /// <summary>
    /// The secret with which all workers sign their records. A worker ignores records without its signature.
    /// </summary>
    public required string Key { get; init; }

    /// <summary>The users that may install and remove packages through this worker.</summary>
    public required IReadOnlySet<Principal> Installers { get; init; }

    /// <summary>Whether restored and mirrored lists count. Whoever may copy one can bring an old one back.</summary>
    public bool AcceptsCopies { get; init; }

    public required IPackageBundles Bundles { get; init; }
}

/// <summary>
/// Makes and unpacks bundles. A bundle is one file with a package and all that it needs, for any system and processor.
/// </summary>
public interface IPackageBundles
{
    /// <summary>Whether this node has feeds to install from.</summary>
    bool HasFeeds { get; }

    /// <param name="version">Null for the newest.</param>
    /// <param name="bundle">The file to create.</param>
    /// <exception cref="Http.RejectedException">
    /// There is no such package, it is refused, or a feed does not respond.
    /// </exception>
    Task DownloadAsync(string id, string? version, string bundle, CancellationToken cancellation);

    /// <summary>
    /// Atomically creates a folder with the files that this machine needs. No assembly is loaded.
    /// </summary>
    /// <exception cref="Http.RejectedException">
    /// The bundle holds no compatible plug-in, or the folder cannot be written.
    /// </exception>
    Task<ConnectorPackage> UnpackAsync(string bundle, string folder, CancellationToken cancellation);
}
