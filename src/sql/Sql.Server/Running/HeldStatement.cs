using Milena.Sql.Server.Commands;

namespace Milena.Sql.Server.Running;

/// <summary>A statement that this node cannot apply now. All later statements wait for it.</summary>
/// <param name="Number">The statement's offset in the command topic.</param>
internal sealed record HeldStatement(long Number, Exception Error)
{
    /// <summary>A clause without the error's message, which may quote any user's statement.</summary>
    public override string ToString()
    {
        var cause = Error switch
        {
            LaterVersionException => "it needs a later release",
            OutOfMemoryException or SqlException { State: SqlError.OutOfMemory } => "the node lacks memory",
            _ => "the node lacks the cluster, the schema registry or earlier statements",
        };
        return $"statement {Number} and all later ones wait, because {cause}";
    }
}
