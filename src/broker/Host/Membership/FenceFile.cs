using System.Text;
using Milena.Host.Configuration;
using Milena.Storage;

namespace Milena.Host.Membership;

/// <summary>
/// The file <c>milena-fenced</c>, which keeps a node from starting with data that its cluster has left behind. It holds
/// the reason and the remedy.
/// </summary>
/// <remarks>Without it, the node would serve clients after each restart until it heard from the others again.</remarks>
/// <param name="directory">The directory of the metadata log.</param>
internal sealed class FenceFile(IDisk disk, string directory)
{
    public const string FileName = "milena-fenced";

    private readonly string _path = Path.Combine(directory, FileName);

    /// <exception cref="StartupException">The node is fenced.</exception>
    public void RequireAbsent()
    {
        if (disk.FileExists(_path))
        {
            throw new StartupException(Encoding.UTF8.GetString(disk.ReadAll(_path)));
        }
    }

    /// <summary>Ends the node, now and at each later start.</summary>
    public void FenceNode(string reason, NodeTerminator terminator)
    {
        try
        {
            disk.Replace(_path, Encoding.UTF8.GetBytes(reason), sync: true);
            terminator.FailAsMisconfigured(reason);
        }
        catch (Exception error) when (error.IsDiskError())
        {
            terminator.FailAsMisconfigured($"{reason} '{_path}' cannot be written: {error.Message}");
        }
    }
}
