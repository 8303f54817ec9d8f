using Milena.Metadata.Image;

namespace Milena.Host.Modules;

/// <summary>
/// What the services know of their node's broker, whether it runs in their process or in their parent.
/// </summary>
public interface IOwnBroker
{
    /// <summary>The cluster's metadata as this node knows it.</summary>
    MetadataStore Metadata { get; }

    /// <summary>Whether the broker hears a leader of the metadata quorum.</summary>
    bool HasLeaderContact { get; }

    /// <summary>Whether it has heard none for longer than an election takes.</summary>
    bool HasLostQuorum { get; }
}
