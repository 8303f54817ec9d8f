using Milena.Security;
using Milena.Sql.Execution;

namespace Milena.Sql.Server.Running;

/// <summary>Authorizes the definitions of PostgreSQL's port.</summary>
internal sealed class EditPermissions(UserPermissions rights)
{
    /// <summary>The <see cref="PlainView.Owner"/> of the views that this user creates.</summary>
    public string? Owner => rights.Caller?.Principal is { } user ? $"{user.Type}:{user.Name}" : null;

    /// <summary>Authorizes each edit, and tries it on the catalog that the earlier ones have left.</summary>
    /// <exception cref="RejectedException">The user may not make one of the edits.</exception>
    /// <exception cref="SqlException">The catalog does not allow one of them.</exception>
    public EditCatalog Check(IEnumerable<CatalogEdit> edits, Catalog catalog)
    {
        var completed = new List<CatalogEdit>();
        foreach (var edit in edits)
        {
            Authorize(edit, catalog);
            try
            {
                var steps = Removals.AddStagedReaders([edit], catalog);
                completed.AddRange(steps.Edits);
                catalog = steps.ApplyTo(catalog);
            }
            catch (SqlException e)
            {
                // The error may list dependents that this user may not see.
                throw new SqlException(rights.Conceal(e.Message, catalog), e) { State = e.State };
            }
        }

        return new EditCatalog(completed);
    }

    private void Authorize(CatalogEdit edit, Catalog catalog)
    {
        var source = catalog.Sources.GetValueOrDefault(edit.Name);
        switch (edit)
        {
            case AddTable add:
                rights.Require(Operation.Write, add.Table.Topic);
                break;
            case AddPlainView:
                // Planning the view has checked that its sources may be read.
                break;
            case RenameRelation when StagedNames.IsStaged(edit.Name):
                // Only the transaction that has created the relation knows this name.
                break;
            case RemoveRelation remove when source is not null:
                var shownAs = remove.IsCascaded ? "a dependent relation" : null;
                rights.CheckMayChange(source, shownAs);
                if (remove.DeletesTopic)
                {
                    rights.Require(Operation.Delete, source, shownAs);
                }

                break;
            case RemoveRelation { IsCascaded: true }:
                // Any reader can create a plain view, so one must not keep the owner of its input from dropping that.
                break;
            case AddSchema or RemoveSchema:
                rights.RequireCluster(Operation.Alter);
                break;
            default:
                rights.CheckMayChange(source);
                if (catalog.PlainViews.TryGetValue(edit.Name, out var view) && view.Owner != Owner)
                {
                    rights.RequireCluster(Operation.Alter);
                }

                break;
        }
    }
}
