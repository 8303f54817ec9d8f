namespace Milena.Metadata.Log;

/// <summary>
/// The metadata log has rejected an append for lack of space. Nothing was appended, and this node still leads.
/// </summary>
internal sealed class MetadataDiskFullException()
    : Exception("The disk of the metadata log is full, so the cluster's metadata cannot change now.");
