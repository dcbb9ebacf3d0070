"""Import lists of securities into the provider's cross-reference.

columns       the headings and types that exchanges and vendors use
list_reader   reads a CSV file or workbook as one record for each ISIN
merge         merges them with the stored records, and dates the codes that move
importer      runs an import, and reports the difference
"""
